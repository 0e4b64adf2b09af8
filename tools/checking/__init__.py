"""The parts of tools/checks. docs/internals/ci.md describes what they do together."""

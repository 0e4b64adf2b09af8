/* Linked into every program of the preset dev, so that these options also hold in containers and
 * services. ASAN_OPTIONS overrides them. */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
__attribute__((visibility("default"))) const char *__asan_default_options(void);

/* Undefined behaviour raises SIGILL, or SIGTRAP on arm64. Tests preload libraries. The defaults of
 * the last two options, 256 MB and 30 frames, would cost the tests about a fifth of their time. */
const char *__asan_default_options(void)
{
    return "handle_sigill=1:handle_sigtrap=1:verify_asan_link_order=0:"
           "quarantine_size_mb=16:malloc_context_size=6";
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

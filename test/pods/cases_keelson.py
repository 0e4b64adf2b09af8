"""Commands of keelson that need nodes with containers."""
import os
import tempfile

from harness import started
from harness.files import read_file, write_file
from images import write_images
from space import Skip, equal

# In the place of Docker: it can save only the image that it was told to build.
BUILDER = """#!/bin/sh -e
case "$1 $2" in
"build --tag") cp "$4/image.tar" "$4/built"; echo "$3" >"${0%/*}/tag" ;;
"save $(cat "${0%/*}/tag")") cat "${0%/*}/built" ;;
*) exit 1 ;;
esac
"""


def case_image_build(s):
    """The builder gets the name, and pods can run what it has built."""
    if s.runtime != "containerd":
        raise Skip("keelson image works with containerd")
    image, folder = "example.test/built:1", tempfile.mkdtemp()
    write_images(f"{folder}/image.tar", {image: ["sh", "-c", "echo built"]}, {})
    write_file(f"{folder}/docker", BUILDER)
    os.chmod(f"{folder}/docker", 0o755)
    started.run(["env", f"PATH={folder}:{os.environ['PATH']}", f"{s.cluster.bindir}/keelson", "image", "build", "--dir",
                 s.cluster.dir, "--tag", image, folder])
    equal(read_file(f"{folder}/tag"), f"{image}\n")
    equal(s.output("p", {"name": "c", "image": image, "imagePullPolicy": "Never"}), "built\n")

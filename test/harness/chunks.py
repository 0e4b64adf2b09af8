"""The chunks of an HTTP/1.1 response, which http.client hides."""
import http.client
from collections.abc import Iterator


def chunks(response: http.client.HTTPResponse) -> Iterator[bytes]:
    """Nothing of the body may have been read. A response that is cut off raises an error."""
    assert response.getheader("Transfer-Encoding") == "chunked", response.headers
    while size := int(response.fp.readline(), 16):
        data = response.fp.read(size)
        assert response.fp.read(2) == b"\r\n", "a chunk does not have its announced size"
        yield data

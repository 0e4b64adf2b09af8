"""Guards of the kubelet's port from advisories.txt."""
from settings_kubelet import node_of, start
from settings_serving import fetch


def case_paths_make_no_new_series(b):
    def series_after(numbers):
        for number in numbers:
            fetch(b.port, f"/made-up-{number}/x{number}")
            fetch(b.port, f"/containerLogs/n{number}/p{number}/c", admin)
        page = fetch(b.port, "/metrics", admin)[1]
        assert "made-up" not in page and "process_cpu_seconds_total" in page, page
        return sum(line.startswith("kubelet_http") for line in page.splitlines())

    admin = f"{b.server.pki}/admin"
    start(b, flags=[f"--client-ca-file={b.server.pki}/ca.crt"])
    node_of(b)
    series_after(range(2))
    assert series_after(range(2, 4)) == series_after(range(4, 30))

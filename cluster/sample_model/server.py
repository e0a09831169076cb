"""A model server that knows nothing of Tally. It loads a folder of adapters once, and answers POST /ADAPTER."""

from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer

from .folders import load


class Server(ThreadingTCPServer):  # HTTPServer would look up its own address in the DNS
    allow_reuse_address = True
    daemon_threads = True


def serve(base: Path, adapters: Path, address: str) -> None:
    models = {folder.name: load(base, folder) for folder in adapters.glob("[!.]*")}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            name = self.path.removeprefix("/")
            text = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode(errors="replace")
            status, answer = (200, models[name].predict(text)) if name in models else (404, f"no such model: {name}")
            self.send_response(status)
            self.end_headers()
            self.wfile.write(f"{answer}\n".encode())

    host, _, port = address.rpartition(":")
    Server((host, int(port)), Handler).serve_forever()

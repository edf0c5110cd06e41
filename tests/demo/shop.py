#!/usr/bin/python3
"""An application in front of the database of orders.py, which it reaches only on its own node.

    shop     passes the requests of customers on, and notes each confirmation in its own directory
"""

import socket
import socketserver

DATABASE = ("127.0.0.1", 5001)
PORT = 5000
RECEIPTS = "/srv/shop/receipts"


class Service(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Customer(socketserver.StreamRequestHandler):
    def handle(self):
        with socket.create_connection(DATABASE).makefile("rwb") as database, open(RECEIPTS, "ab", 0) as receipts:
            for request in self.rfile:
                database.write(request)
                database.flush()
                for line in database:
                    self.wfile.write(line)
                    if line.startswith((b"kept", b"end")):
                        receipts.write(line)
                        break


if __name__ == "__main__":
    socket.create_connection(DATABASE).close()
    Service(("", PORT), Customer).serve_forever()

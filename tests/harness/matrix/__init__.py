"""The fault matrix: its topologies, its faults, and the client and monitors that judge each cell."""

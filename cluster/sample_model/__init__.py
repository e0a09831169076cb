"""The model of cluster/demo: a small classifier that sends a support ticket to a team. It needs only Python."""

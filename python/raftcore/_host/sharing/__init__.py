"""Lets other processes of the same machine use a group, through a Unix socket."""

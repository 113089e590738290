"""Turns an existing SQLite file into a backup: `raftcore.sqlite.import_file`."""

CREATE VIEW deadline (seconds) AS SELECT NULL;
CREATE TRIGGER check_deadline INSTEAD OF INSERT ON deadline
WHEN (new.seconds - strftime('%s', 'now') BETWEEN 1 AND 300) IS NOT TRUE
BEGIN SELECT RAISE(ABORT,
    'the deadline has passed, or is too far ahead: check the client''s clock and timeout');
END;

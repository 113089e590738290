"""Sorts SQLite's errors by their cause: a command's values, its statements, or this machine."""

import sqlite3

from ..._errors import Rejected
from .functions import CALLBACK_FAILED, INVALID_TEXT, LOCAL_TIME

# With these codes, a command's values are at fault, on every member alike.
_BAD_VALUE = (sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_TOOBIG)
# Replays need these texts to reject wherever they are raised. The list never changes.
_RELEASED_TEXTS = (
    "malformed JSON",
    "integer overflow",
    "Python int too large",
    LOCAL_TIME,
    INVALID_TEXT,
)
# How `sqlite3` reports a wrong number of parameters, a missing name, or no sequence at all.
BINDING_TEXTS = (
    "Incorrect number of bindings supplied",
    "You did not supply a value for binding parameter",
    "Binding ",
    "parameters are of unsupported type",
)
# From format 3 on, these reject too. A cursor cannot tag them: they come from preparing a
# statement, from a blob, or from `sqlite3.Cursor(db)`.
_TEXTS_SINCE_FORMAT_3 = (
    *BINDING_TEXTS,
    "Error binding parameter",
    "Could not decode to UTF-8",
    "too many SQL variables",
    "variable number must be between",
    "You can only execute one statement at a time",
    "the query contains a null character",
    'unsafe use of virtual table "dbstat"',
    "no such rowid",
    "cannot open value of type",
)
# A blob raises these as ValueError or IndexError.
_BLOB_TEXTS = (
    "data longer than blob length",
    "offset out of blob range",
    "Blob index out of range",
    "Blob slice assignment is wrong size",
)
# A virtual table is created only when its statement runs. Other members may have the extension.
_EXTENSION_TEXTS = (
    "no such module",
    "no such tokenizer",
    "unknown tokenizer",
    "error in tokenizer constructor",
    "unrecognized option",
)
# If binding fails while another cursor is being read, `sqlite3` reports that cursor's SQLITE_ROW.
_FAILED_ON_VALUE = (*_BAD_VALUE, sqlite3.SQLITE_ERROR, sqlite3.SQLITE_RANGE, sqlite3.SQLITE_ROW)
_TAG = "_raftcore_is_bad_value"
_TAG_SINCE_FORMAT_3 = "_raftcore_is_fault_of_command"
_REFUSAL = "_raftcore_refusal"
_BAD_STATEMENT = (sqlite3.SQLITE_ERROR, sqlite3.SQLITE_AUTH, sqlite3.SQLITE_SCHEMA)
_FAULT_OF_MACHINE = (
    sqlite3.SQLITE_IOERR,
    sqlite3.SQLITE_FULL,
    sqlite3.SQLITE_CANTOPEN,
    sqlite3.SQLITE_PERM,
    sqlite3.SQLITE_NOLFS,
    sqlite3.SQLITE_PROTOCOL,
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_NOTADB,
)


def _extended_code(error: BaseException) -> int:
    """SQLite's extended result code. Errors from elsewhere count as SQLITE_ERROR."""
    return getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR)


def code(error: BaseException) -> int:
    """SQLite's primary result code."""
    return _extended_code(error) & 0xFF


def tag_if_bad_value(error: BaseException, statement: str | None, *, is_prepared: bool) -> None:
    """Tag the error that a cursor has just caught in binding, running or decoding a statement,
    unless the program or this machine is at fault."""
    # A deeper frame belongs to the program: an adapter, a factory, or a generator of parameters.
    has_deeper_frame = error.__traceback__ and error.__traceback__.tb_next
    is_program = has_deeper_frame or str(error).startswith(CALLBACK_FAILED + _EXTENSION_TEXTS)
    if is_program or is_fault_of_machine(error):
        return
    if isinstance(error, TypeError | ValueError | BufferError):
        tag_fault_of_command(error)
    # The rest is the rule of format 2, by which old logs replay.
    if not is_prepared or not isinstance(error, sqlite3.Error | OverflowError | UnicodeError):
        return
    # A stored log can have such a command that was applied: Python before 3.14 bound the sequence.
    if isinstance(error, sqlite3.ProgrammingError) and "is a named parameter" in str(error):
        return
    if code(error) in _FAILED_ON_VALUE:
        setattr(error, _TAG, statement)


def tag_fault_of_command[Error: BaseException](error: Error) -> Error:
    """Have this error reject its command from format 3 on."""
    setattr(error, _TAG_SINCE_FORMAT_3, True)
    return error


def rejection_reason(error: BaseException, *, has_format_3: bool) -> str | None:
    """Judge an exception that has left `apply`. None means that it stops the member."""
    has_text = isinstance(error, sqlite3.Error | OverflowError)
    if code(error) in _BAD_VALUE or (has_text and str(error).startswith(_RELEASED_TEXTS)):
        return str(error)
    original = unwrapped(error)
    is_rejected = hasattr(original, _TAG) or (has_format_3 and _is_fault_of_command(original))
    return str(original) if is_rejected else None


def _is_fault_of_command(error: BaseException) -> bool:
    texts = _TEXTS_SINCE_FORMAT_3 if isinstance(error, sqlite3.Error) else _BLOB_TEXTS
    return str(error).startswith(texts) or hasattr(error, _TAG_SINCE_FORMAT_3)


def hides_failure(refused: BaseException) -> bool:
    """Whether a refused call has replaced an error that would stop the member in format 3."""
    earlier = refused.__context__
    # `with db` tries to roll back after its refused commit.
    while earlier is not None and is_not_authorized(earlier):
        earlier = earlier.__context__
    if isinstance(earlier, Rejected):
        return earlier.__context__ is not None and may_differ_between_members(earlier.__context__)
    return earlier is not None and rejection_reason(earlier, has_format_3=True) is None


def unwrapped(error: BaseException) -> BaseException:
    """SQLAlchemy and peewee keep the error that they wrap in `orig`."""
    return getattr(error, "orig", error)


def statement_of(error: BaseException) -> str | None:
    """The statement whose start has failed because of a bad value."""
    return getattr(error, _TAG, None)


def not_authorized(refusal: str) -> sqlite3.DatabaseError:
    """The error that SQLite would raise if the authorizer had refused."""
    error = sqlite3.DatabaseError(refusal)
    error.sqlite_errorcode, error.sqlite_errorname = sqlite3.SQLITE_AUTH, "SQLITE_AUTH"
    return error


def is_not_authorized(error: BaseException) -> bool:
    """Whether the authorizer has caused this error. That of a function has no code of its own."""
    is_function = str(error).startswith("not authorized to use function")
    return isinstance(error, sqlite3.Error) and (code(error) == sqlite3.SQLITE_AUTH or is_function)


def tag_refusal(error: BaseException, refusal: str) -> None:
    setattr(error, _REFUSAL, refusal)


def refusal_of(error: BaseException) -> str | None:
    """The rule of raftcore that has caused this error."""
    return getattr(error, _REFUSAL, None)


def is_bad_statement(error: BaseException) -> bool:
    return isinstance(error, sqlite3.Error) and code(error) in _BAD_STATEMENT


def may_differ_between_members(error: BaseException) -> bool:
    """Whether other members may not have this error, as a table that an old cursor has locked."""
    return code(error) not in _FAILED_ON_VALUE + _BAD_STATEMENT


def is_fault_of_machine(error: BaseException) -> bool:
    """Whether this machine's disk or memory has failed."""
    # A full-text index that the program has let differ from its content fails on all members.
    if _extended_code(error) == sqlite3.SQLITE_CORRUPT_VTAB:
        return False
    is_memory = isinstance(error, MemoryError) or hides_memory_error(error)
    return is_memory or code(error) in _FAULT_OF_MACHINE


def hides_memory_error(error: BaseException) -> bool:
    """If SQLite runs out of memory in a fetch, Python 3.15 says only "cannot reset statement", and
    gives neither a result code nor a cause."""
    return isinstance(error, sqlite3.InternalError) and not hasattr(error, "sqlite_errorcode")

"""The "exact form" of a value, which stores the type of every nested object, so that it can be
decoded without type annotations and without validators.

An encoded value is a list of nodes, one for each object, and the first node is the value itself. A
node is a list: its kind, then its items. An item is None, a bool, number, str or bytes, or a
reference: a list with the index of another node. References allow shared objects, and the decoder
builds only the nodes that it needs.

The node of a record has these items:

0. the name of its class
1. the fields that differ from their defaults, by name; a class that lacks one is an error
2. the other fields, which a class may lack
3. the attributes that are not fields
4. the attributes that `__post_init__` assigned, or None if it must run to create unstored ones
5. and 6. a model's `model_fields_set` and extra fields
7. and 8. the names of the hidden fields, and the whole record in the annotated form

Only hidden fields pass through validators. A field is hidden if it holds an object that only the
record's library can store, or if a custom serializer alters it. That may mask or encrypt a secret,
whose raw value must not be stored. `write` raises unless the validators recover the value.
"""

from .reader import read
from .writer import write

__all__ = ["read", "write"]

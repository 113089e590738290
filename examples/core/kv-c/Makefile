# With raftcore installed, run `make`. To use the library built inside the raftcore repository:
#   make RAFTCORE_CFLAGS=-I../../../include \
#        RAFTCORE_LIBS="../../../target/release/libraftcore.a -lpthread -ldl -lm"
RAFTCORE_CFLAGS ?= $(shell pkg-config --cflags raftcore)
RAFTCORE_LIBS ?= $(shell pkg-config --libs raftcore)
BUILD ?= build
CC ?= cc
CFLAGS ?= -O2 -g
override CFLAGS += -std=c23 -D_POSIX_C_SOURCE=200809L -Wall -Wextra -Wpedantic -Werror -MMD -MP
override CPPFLAGS += $(RAFTCORE_CFLAGS) $(shell pkg-config --cflags libevent sqlite3)
LIBS = $(RAFTCORE_LIBS) $(shell pkg-config --libs libevent sqlite3)

OBJECTS = $(patsubst %.c,$(BUILD)/%.o,$(wildcard *.c))

$(BUILD)/kv-c: $(OBJECTS)
	$(CC) $(CFLAGS) $(LDFLAGS) -o $@ $^ $(LIBS)

$(BUILD)/%.o: %.c | $(BUILD)
	$(CC) $(CPPFLAGS) -I$(BUILD) $(CFLAGS) -c -o $@ $<

# Converts the status page to the bytes of a C array. A copy of this folder also builds without it.
PAGE = $(firstword $(wildcard page.html ../kv-go/page.html))
NO_PAGE = Copy examples/core/kv-go/page.html from raftcore into the folder of kv-c, and run make -B.
$(BUILD)/page.o: $(BUILD)/page.inc
$(BUILD)/page.inc: $(PAGE) | $(BUILD)
	$(if $(PAGE),cat $(PAGE),echo '$(NO_PAGE)') | od -An -v -tu1 | sed 's/[0-9][0-9]*/&,/g' > $@

$(BUILD):
	mkdir -p $@

clean:
	rm -rf $(BUILD)

.PHONY: clean
-include $(OBJECTS:.o=.d)

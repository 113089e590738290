// A minimal replicated log, whose cost is a lower bound to compare Raft libraries with. There are
// no elections: member 1 leads. The leader needs both followers at startup, and only one of them
// afterwards.
//
// The log is a stream of bytes. Its last 64 MiB are kept in the buffer `ring`, and the log file has
// the same layout as `ring`. The leader sends the bytes as they are stored, and a follower
// acknowledges an offset. One thread does all of the leader's work, including its disk sync, which
// overlaps with the followers' syncs. A separate disk thread or io_uring would cost more in
// wake-ups than it saves.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { RING = 64 << 20, BLOCK = 4096, HUGE = 2 << 20, PORT = 21600 };
// A batch header; its entries follow as (length, bytes). `before` is the previous batch's checksum.
struct batch {
    uint64_t at, before, sum, size;
};
struct op {
    struct op *next;
    void (*done)(struct op *);
    uint64_t end, start;
};

static char *ring; // ring buffer of the log; a batch never wraps around its end
static uint64_t low, end, synced, sum, now;
static int file, peer[2], asked[2];
static uint64_t sent[2], acked[2];
static struct batch *open_; // the batch being filled, which the next turn() sends
static struct op *writes, **last = &writes, *reads;

static void die(const char *what)
{
    perror(what);
    _exit(1);
}
static struct batch *at(uint64_t pos)
{
    return (struct batch *)(ring + pos % RING);
}
static uint64_t clock_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000ull + t.tv_nsec / 1000;
}

// the length of the contiguous part of [from, to) in the ring
static size_t part(uint64_t from, uint64_t to)
{
    return to - from < RING - from % RING ? to - from : RING - from % RING;
}

static uint64_t hash(const struct batch *b)
{ // checksum that detects torn writes; uses four independent accumulators, for speed
    uint64_t h[4] = {b->before, 1, 2, 3};
    const uint64_t *w = (void *)(b + 1), *to = (void *)((char *)b + b->size);
    for (; w < to; w += 4)
        for (int i = 0; i < 4; i++)
            h[i] = (h[i] ^ w[i]) * 0x9E3779B97F4A7C15;
    for (int i = 1; i < 4; i++)
        h[0] = (h[0] ^ h[0] >> 32 ^ h[i]) * 0x9E3779B97F4A7C15;
    return h[0];
}

static int whole(uint64_t pos)
{
    struct batch *b = at(pos);
    return b->at == pos && b->size >= sizeof *b && b->size <= RING - pos % RING &&
           b->size % 32 == 0 && hash(b) == b->sum;
}

// Scans the valid batches from position `low`, and stops early if it arrives exactly at position
// `stop`. Returns the position after the last scanned batch, and stores that batch's checksum
// in *s.
static uint64_t walk(uint64_t stop, uint64_t *s)
{
    uint64_t pos = low;
    for (*s = at(low)->before; pos != stop && whole(pos) && at(pos)->before == *s;
         pos += at(pos)->size)
        *s = at(pos)->sum;
    return pos;
}

static void load_log(void)
{ // reads the log file (a ring buffer); the log starts at the oldest intact batch
    if (pread(file, ring, RING, 0) != RING)
        die("read");
    low = -1;
    for (uint64_t o = 0; o < RING; o += 32)
        if (at(o)->at % RING == o && at(o)->at < low && whole(at(o)->at))
            low = at(o)->at;
    if (low == -1ull)
        low = 0;
    end = walk(-1, &sum);
}

static void store(void)
{ // writes the unsynced part of the log, and returns once it is durable
    for (uint64_t n; synced < end; synced = synced + n < end ? synced + n : end) {
        uint64_t place = synced % RING / BLOCK * BLOCK;
        n = part(synced - synced % BLOCK, end + -end % BLOCK);
        if (pwritev2(file, &(struct iovec){ring + place, n}, 1, place, RWF_DSYNC) != (ssize_t)n)
            die("write");
    }
}

static int tcp(int fd)
{
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return fd;
}
static int get(int fd, void *p, size_t n)
{
    return recv(fd, p, n, MSG_WAITALL) == (ssize_t)n;
}
static int put(int fd, const void *p, size_t n)
{
    return send(fd, p, n, MSG_NOSIGNAL) == (ssize_t)n;
}

// ---- a follower: one thread for the log, one that confirms the leader's reads

static void *answer(void *fd)
{
    uint64_t round;
    while (get((long)fd, &round, 8) && put((long)fd, &round, 8))
        ;
    close((long)fd);
    return 0;
}

static void follow(int fd)
{
    uint64_t hello[2] = {end, sum}, next;
    if (!put(fd, hello, 16) || !get(fd, &end, 8))
        return;
    for (synced = next = end;;) {
        ssize_t n =
            recv(fd, ring + end % RING, RING - end % RING, 0); // read all bytes that have arrived
        if (n <= 0)
            return;
        for (end += n; next != end;) { // keep reading until the last batch has fully arrived
            uint64_t want = next + sizeof(struct batch);
            if (want <= end)
                want = next + at(next)->size;
            if (want <= end) {
                next = want;
                continue;
            }
            if (!get(fd, ring + end % RING, want - end))
                return;
            end = want;
        }
        store();
        if (!put(fd, &end, 8))
            return;
    }
}

static void *serve(void *s)
{
    for (pthread_t t;;) {
        int log = tcp(accept((long)s, 0, 0)), round = tcp(accept((long)s, 0, 0));
        if (log < 0 || round < 0)
            die("accept");
        pthread_create(&t, 0, answer, (void *)(long)round);
        pthread_detach(t);
        load_log();
        follow(log);
        close(log);
    }
    return 0;
}

// ---- the leader

static void lost(int i)
{
    fprintf(stderr, "lost follower %d\n", i + 2);
    close(peer[i]);
    peer[i] = -1; // poll ignores a negative descriptor
    if (peer[!i] < 0)
        die("no majority");
}

static void ship(void)
{
    for (int i = 0; sent[0] < end || sent[1] < end; i = !i) {
        size_t n = part(sent[i], end);
        if (n > 1 << 20)
            n = 1 << 20;
        if (peer[i] >= 0 && n && !put(peer[i], ring + sent[i] % RING, n))
            lost(i);
        sent[i] += n;
    }
}

static void begin(void)
{
    open_ = at(end);
    open_->at = end;
    open_->before = sum;
    end += sizeof *open_;
}

static void seal(uint64_t to)
{
    memset((char *)open_ + (end - open_->at), 0, to - end);
    end = to;
    open_->size = end - open_->at;
    sum = open_->sum = hash(open_);
    open_ = 0;
}

static void append(struct op *o, const void *p, uint32_t size)
{
    uint64_t stop = ((open_ ? open_->at : end) / RING + 1) * RING;
    if (end + sizeof *open_ + 4 + size > stop) {
        if (!open_)
            begin();
        seal(stop);
    }
    if (!open_)
        begin();
    char *to = ring + end % RING;
    memcpy(to, &size, 4);
    memcpy(to + 4, p, size);
    o->end = end += 4 + size;
    o->start = now;
    o->next = 0;
    *last = o;
    last = &o->next;
}

static void turn(void)
{ // sends and stores a batch, then completes the writes that the leader and a follower have synced
    if (open_)
        seal(end + -end % 32);
    if (synced < end) {
        ship();
        store();
    }
    uint64_t most = 0, a[64];
    while (most < writes->end) {
        struct pollfd p[2] = {{peer[0], POLLIN, 0}, {peer[1], POLLIN, 0}};
        if (poll(p, 2, -1) < 0)
            die("poll");
        for (int i = 0; i < 2; i++)
            if (p[i].revents) {
                ssize_t n = recv(peer[i], a, sizeof a, 0);
                if (n <= 0 || n % 8)
                    lost(i);
                else
                    acked[i] = a[n / 8 - 1];
            }
        most = acked[0] > acked[1] ? acked[0] : acked[1];
    }
    now = clock_us();
    while (writes && writes->end <= most) {
        struct op *o = writes;
        if (!(writes = o->next))
            last = &writes;
        o->done(o);
    }
}

static void confirm(struct op *o)
{
    o->start = now;
    o->next = reads;
    reads = o;
}

static void round_(void)
{ // confirms all pending reads with one round trip to one follower
    struct op *o, *all = reads;
    static uint64_t n;
    uint64_t back;
    reads = 0;
    n++;
    for (int i = 0; !put(asked[i], &n, 8) || !get(asked[i], &back, 8) || back != n; i++)
        if (i)
            die("no majority");
    now = clock_us();
    while ((o = all)) {
        all = o->next;
        o->done(o);
    }
}

static void lead(struct sockaddr_in to)
{
    load_log();
    for (int i = 0; i < 2; i++) {
        to.sin_port = htons(PORT + 2 + i);
        for (int k = 0; k < 2; k++) {
            int *fd = k ? &asked[i] : &peer[i];
            while (connect(*fd = tcp(socket(AF_INET, SOCK_STREAM, 0)), (void *)&to, sizeof to)) {
                close(*fd);
                usleep(10000);
            }
        }
        // the follower sends its log end and checksum; if they do not match our log, resend the
        // whole log
        uint64_t has[2], s;
        if (!get(peer[i], has, 16))
            die("hello");
        acked[i] = sent[i] = walk(has[0], &s) == has[0] && s == has[1] ? has[0] : low;
        if (!put(peer[i], &sent[i], 8))
            die("hello");
    }
    synced = end;
    ship();
}

// ---- the load generator: each completed call starts the next; commands come from stdin

#define SAY(...) (printf("@" __VA_ARGS__), puts(""), fflush(stdout))
static uint32_t took[1 << 22]; // histogram: the number of calls for each latency in microseconds
static uint64_t n, more;
static unsigned size;
static int on;

static void next(struct op *o)
{
    static char payload[1 << 16];
    if (size)
        append(o, payload, size);
    else
        confirm(o);
}

static void done(struct op *o)
{
    uint64_t t = now - o->start, max = sizeof took / sizeof *took - 1;
    if (on)
        took[t < max ? t : max]++, n++;
    if (more)
        more--, next(o);
}

static unsigned rank(uint64_t k)
{
    unsigned t = 0;
    for (uint64_t s = took[0]; s <= k; s += took[++t])
        ;
    return t;
}

static void load(unsigned flight, unsigned bytes, double secs, uint64_t total)
{
    if (!flight || bytes > 1 << 16 || (uint64_t)flight * (bytes + 4) > RING / 4) {
        fprintf(stderr, "load: the number or size of the calls in flight is out of range\n");
        _exit(1);
    }
    struct op *all = calloc(flight, sizeof *all);
    uint64_t t0 = now = clock_us();
    memset(took, 0, sizeof took);
    n = 0;
    size = bytes;
    on = total > 0;
    more = total ? total - flight : -1ull;
    for (unsigned i = 0; i < flight; i++)
        all[i].done = done, next(all + i);
    while (writes || reads) {
        if (size)
            turn();
        else
            round_();
        if (total || !more)
            continue;
        if (!on && now - t0 >= secs * 5e5) { // the warm-up has ended
            SAY("{\"begin\": true}");
            on = 1;
            t0 = now = clock_us();
        } else if (on && now - t0 >= secs * 1e6) {
            SAY("{\"end\": true}");
            on = more = 0;
            secs = (now - t0) / 1e6;
        }
    }
    if (total)
        secs = (now - t0) / 1e6;
    SAY("{\"n\": %lu, \"secs\": %f, \"fails\": 0, \"p50\": %u, \"p99\": %u}", n, secs,
        n ? rank(n / 2) : 0, n ? rank(n * 99 / 100) : 0);
    free(all);
}

int main(int c, char **v)
{
    if (c != 3)
        return fprintf(stderr, "floor ID FOLDER\n"), 1;
    int id = atoi(v[1]), yes = 1;
    struct sockaddr_in here = {.sin_family = AF_INET,
                               .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
                               .sin_port = htons(PORT + id)};
    struct stat st;
    // use huge pages: the disk writes 256 KiB of contiguous memory in a third of the usual time
    ring = mmap(0, RING + HUGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (ring == MAP_FAILED)
        die("memory");
    ring += -(uintptr_t)ring % HUGE;
    madvise(ring, RING, MADV_HUGEPAGE);
    memset(ring, 0, RING);
    mkdir(v[2], 0755);
    if (chdir(v[2]) || (file = open("log", O_RDWR | O_CREAT | O_DIRECT, 0644)) < 0 ||
        fstat(file, &st))
        die(v[2]);
    // write the file instead of only allocating it, so that no later sync has to update its size or
    // extents
    if (st.st_size < RING && (pwrite(file, ring, RING, 0) != RING || fsync(file)))
        die("preallocate");
    if (id == 1)
        lead(here);
    else {
        long s = socket(AF_INET, SOCK_STREAM, 0);
        pthread_t t;
        setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
        if (bind(s, (void *)&here, sizeof here) || listen(s, 2))
            die("listen");
        pthread_create(&t, 0, serve, (void *)s);
    }
    SAY("{\"up\": true}");
    char line[256];
    unsigned flight, bytes;
    double secs;
    unsigned long total;
    while (fgets(line, sizeof line, stdin)) {
        if (!strncmp(line, "leader", 6))
            SAY("%s", id == 1 ? "true" : "false");
        else if (sscanf(line, "write %u %u %lf", &flight, &bytes, &secs) == 3 && bytes)
            load(flight, bytes, secs, 0);
        else if (sscanf(line, "read %u %lf", &flight, &secs) == 2)
            load(flight, 0, secs, 0);
        else if (sscanf(line, "fill %lu", &total) == 1)
            load(total < 2048 ? total : 2048, 16, 0, total);
        else
            break;
    }
    _exit(0);
}

// servers postgres|etcd ADDRESS: a client that commits the transactions 1, 2, 3 and so on. It prints the number that it has
// found at its start, each number that was acknowledged, and `corrupt` with a reason if the data is not that of one number.
#include "check.h"

static int server;
static char request[1 << 15];

static void corrupt(const char *why) { dprintf(1, "corrupt: %.600s\n", why), pause(); }

static void dial(const char *address, int port) {
    struct sockaddr_in to = {AF_INET, htons(port), {inet_addr(address)}};
    for (;; close(server), usleep(20000))
        if (!connect(server = socket(AF_INET, SOCK_STREAM, 0), (void *)&to, sizeof to)) break;
    setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
}

static void receive(void *to, int length) {
    if (length && recv(server, to, length, MSG_WAITALL) != length) corrupt("the server has closed the connection");
}

// Reads PostgreSQL's messages until it is ready. Returns 0 after an error, whose text is then in `buffer`.
static int postgres_reply(int *first_column) {
    for (unsigned char head[5];;) {
        receive(head, 5);
        int length = (head[2] << 16 | head[3] << 8 | head[4]) - 4;
        receive(buffer, length), buffer[length] = 0;
        if (head[0] == 'Z') return 1;
        if (head[0] == 'D' && first_column) *first_column = atoi(buffer + 6);
        if (head[0] != 'E') continue;
        for (int at = 0; at < length; at++) buffer[at] = buffer[at] ?: ' ';
        return 0;
    }
}

static int sql(const char *format, int number) {
    int length = sprintf(request + 5, format, number) + 5, value = -1;
    request[0] = 'Q', *(int *)(request + 1) = htonl(length), write(server, request, length + 1);
    if (!postgres_reply(&value)) corrupt(buffer);
    return value;
}

// Transaction N gives the number N to the rows of group N % 16, which lie all over a table that is larger than the buffers.
static int postgres_load(const char *address) {
    static const char hello[] = "\0\0\0\x17\0\3\0\0user\0postgres\0";
    for (;; close(server), usleep(20000)) {
        dial(address, 5432), write(server, hello, sizeof hello);
        if (postgres_reply(0)) break;
        if (!strstr(buffer, "C57P03")) corrupt(buffer);
    }
    int number = sql("select max(number) from rows", 0);
    const char *count = "select case when count(*) = 320 then count(distinct key) filter (where filler = repeat(md5(number::text), 16)"
                        " and number = %1$d - (%1$d + 16 - key %% 16) %% 16) end from rows where key >= 0";
    if (sql(count, number) != 320) corrupt("the table has wrong rows");
    sql("set enable_seqscan = off; set enable_bitmapscan = off; select bt_index_parent_check('rows_pkey', true)", 0);
    if (sql(count, number) != 320) corrupt("the index has wrong rows");
    sql("reset all", 0);
    return number;
}

static void postgres_store(int number) {
    sql("update rows set number = %1$d, filler = repeat(md5('%1$d'), 16) where key %% 16 = %1$d %% 16", number);
}

// PostgreSQL can mend a torn page only from the copy that it logs at the page's first change after a checkpoint.
static void postgres_tidy(int number) {
    if (number % 7 == 0) sql("checkpoint", 0);
    if (number % 40 == 0) sql("vacuum rows", 0);
}

// Sends JSON to etcd's gateway, and leaves the reply in `buffer`. With HTTP/1.0, no reply is split into chunks.
static int post(const char *address, const char *path, const char *body) {
    dial(address, 2379);
    dprintf(server, "POST /v3/kv/%s HTTP/1.0\r\nContent-Length: %zu\r\n\r\n%s", path, strlen(body), body);
    int length = recv(server, buffer, sizeof buffer - 1, MSG_WAITALL);
    buffer[length < 0 ? 0 : length] = 0, close(server);
    return !strncmp(buffer, "HTTP/1.0 200", 12);
}

// Keys and values are written so that they are valid Base64 already.
static char *etcd_value(int number) {
    static char value[2000];
    for (int at = 0; at < 1600; at += 8) sprintf(value + at, "%08d", number);
    return value;
}

// Transaction N gives the number N to four keys and makes revision N + 1, so a transaction that is applied twice shows too.
static int etcd_load(const char *address) {
    while (!post(address, "range", "{\"key\": \"key0\", \"range_end\": \"key9\"}")) usleep(20000);
    char *revision = strstr(buffer, "\"revision\":\"");
    if (!revision) corrupt(buffer);
    int number = atoi(revision + 12) - 1, values = 0;
    sprintf(request, "\"version\":\"%d\",\"value\":\"%s\"", number, etcd_value(number));
    for (char *at = buffer; (at = strstr(at, request)); at++) values++;
    if (values != (number ? 4 : 0)) corrupt(strchr(buffer, '{'));
    return number;
}

static void etcd_store(const char *address, int number) {
    char *end = stpcpy(request, "{\"success\": [");
    for (int key = 0; key < 4; key++)
        end += sprintf(end, "{\"request_put\": {\"key\": \"key%d\", \"value\": \"%s\"}}%s", key, etcd_value(number), key < 3 ? "," : "]}");
    if (!post(address, "txn", request)) corrupt(buffer);
}

// A compaction frees pages of the database, which are then overwritten.
static void etcd_tidy(const char *address, int number) {
    sprintf(request, "{\"revision\": %d}", number);
    if (number % 10 == 0 && !post(address, "compaction", request)) corrupt(buffer);
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    int is_etcd = !strcmp(words[1], "etcd"), number = is_etcd ? etcd_load(words[2]) : postgres_load(words[2]);
    dprintf(1, "found %d\n", number);
    for (;;) {
        is_etcd ? etcd_store(words[2], ++number) : postgres_store(++number);
        dprintf(1, "committed %d\n", number);
        is_etcd ? etcd_tidy(words[2], number) : postgres_tidy(number);
    }
}

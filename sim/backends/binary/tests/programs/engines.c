// Sets all rows of a database of SQLite or LMDB to 1, 2, 3 and so on, in one transaction each. It prints the number that it
// has found at its start, and each number that it has committed. With a third argument it only creates the database.
#include "check.h"
#include <lmdb.h>
#include <sqlite3.h>

#define ROWS 12
#define SIZE 1500

static sqlite3 *sqlite;
static MDB_env *lmdb;

static void need(int condition) {
    if (!condition) dprintf(1, "corrupt\n"), pause();
}

static sqlite3_stmt *statement(const char *text) {
    sqlite3_stmt *prepared;
    need(!sqlite3_prepare_v2(sqlite, text, -1, &prepared, 0));
    return prepared;
}

// A row repeats its number, so that a torn one is noticed.
static void store(int number) {
    int row[SIZE / sizeof(int)];
    for (int at = 0; at < SIZE / sizeof(int); at++) row[at] = number;
    MDB_txn *transaction;
    MDB_dbi table;
    if (lmdb) need(!mdb_txn_begin(lmdb, 0, 0, &transaction) && !mdb_dbi_open(transaction, 0, 0, &table));
    else need(!sqlite3_exec(sqlite, "begin; create table if not exists rows(key integer primary key, value)", 0, 0, 0));
    for (int key = 0; key < ROWS; key++) {
        if (lmdb) {
            need(!mdb_put(transaction, table, &(MDB_val){sizeof key, &key}, &(MDB_val){SIZE, row}, 0));
            continue;
        }
        sqlite3_stmt *replace = statement("replace into rows values(?, ?)");
        sqlite3_bind_int(replace, 1, key), sqlite3_bind_blob(replace, 2, row, SIZE, SQLITE_STATIC);
        need(sqlite3_step(replace) == SQLITE_DONE), sqlite3_finalize(replace);
    }
    need(!(lmdb ? mdb_txn_commit(transaction) : sqlite3_exec(sqlite, "commit", 0, 0, 0)));
}

static int load(void) {
    int first, row[SIZE / sizeof(int)];
    MDB_txn *transaction;
    MDB_dbi table;
    sqlite3_stmt *query = 0;
    if (lmdb) {
        need(!mdb_txn_begin(lmdb, 0, MDB_RDONLY, &transaction) && !mdb_dbi_open(transaction, 0, 0, &table));
    } else {
        query = statement("pragma integrity_check");
        need(sqlite3_step(query) == SQLITE_ROW && !strcmp(sqlite3_column_text(query, 0), "ok"));
        sqlite3_finalize(query), query = statement("select value from rows");
    }
    for (int key = 0; key < ROWS; key++) {
        MDB_val value;
        need(lmdb ? !mdb_get(transaction, table, &(MDB_val){sizeof key, &key}, &value) : sqlite3_step(query) == SQLITE_ROW);
        if (!lmdb) value = (MDB_val){sqlite3_column_bytes(query, 0), (void *)sqlite3_column_blob(query, 0)};
        need(value.mv_size == SIZE), memcpy(row, value.mv_data, SIZE);
        if (!key) first = row[0];
        for (int at = 0; at < SIZE / sizeof(int); at++) need(row[at] == first);
    }
    if (lmdb) mdb_txn_abort(transaction);
    else sqlite3_finalize(query);
    return first;
}

int main(int count, char **words) {
    if (!strncmp(words[1], "lmdb", 4)) {
        int flags = (strstr(words[1], "writemap") ? MDB_WRITEMAP : 0) | (strstr(words[1], "nosync") ? MDB_NOSYNC : 0);
        need(!mdb_env_create(&lmdb) && !mdb_env_open(lmdb, "database", MDB_NOSUBDIR | flags, 0600));
    } else {
        need(!sqlite3_open("database", &sqlite) && !sqlite3_exec(sqlite, words[1], 0, 0, 0));
    }
    if (count > 2) return store(0), 0;
    int number = load();
    dprintf(1, "found %d\n", number);
    for (;; usleep(3000)) store(++number), dprintf(1, "committed %d\n", number);
}

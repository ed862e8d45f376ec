/* Stands for the library that images ship so that their programs also run outside Antithesis. It discards everything. */
void fuzz_json_data(const char *message, unsigned long length) {}

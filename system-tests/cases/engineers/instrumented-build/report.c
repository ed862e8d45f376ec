/* Reports a failed assertion through the library against which it is linked. */
#include <string.h>

void fuzz_json_data(const char *message, size_t length);

int main(void) {
    const char *message = "{\"antithesis_assert\": {\"assert_type\": \"always\", \"must_hit\": true, \"hit\": true, \"condition\": false,"
                          "\"message\": \"the stub is replaced\"}}";
    fuzz_json_data(message, strlen(message));
}

/* A spliced row is the row that parsing, editing and printing the whole gives. */
#include "unit/state/grants/story.h"

#include "state/grants/issuer.h"

#include <stdio.h>

/* The brackets and names in these texts must not mislead the splice. */
#define SETTINGS                                                                                   \
    .settings = "{\"url\":\"https://"                                                              \
                "ci\",\"scopes\":[\"],\\\"version\\\":1}\"],\"audience\":\"a\"}"
#define ODD_CLAIMS "{\"z\":\"]\\\"\\u00e4\\n\\/\",\"trusts\":\"[\",\"a\":\"],\"}"

static const struct grants_issuer *issuer(void)
{
    return grants_issuer(present, "ci");
}

/* Compares texts, because the order of members shows in responses. */
static void assert_prints_as(const json_t *json, size_t flags, const char *row)
{
    char *text = json_dumps(json, JSON_COMPACT | flags);
    assert_string_equal(text, row);
    free(text);
}

/* Adds a trust, and compares the result with an edit of the whole row. */
static void trust_add(const char *role, const char *claims, const char *settings)
{
    json_t *expected = json_loads(issuer()->item.row, 0, NULL);
    json_t *trust = json_loads(settings != NULL ? settings : "{}", 0, NULL);
    json_object_set_new(trust, "role", json_string(role));
    json_object_set_new(trust, "claims", json_loads(claims, 0, NULL));
    json_array_append_new(json_object_get(expected, "trusts"), trust);
    json_object_set_new(expected, "version", json_integer((json_int_t)present->version + 1));
    const uint64_t set_version = issuer()->set_version;

    CHANGE(GRANTS_ROLE_TRUST, role, .issuer = "ci", .claims = claims, .settings = settings);
    assert_prints_as(expected, JSON_SORT_KEYS, issuer()->item.row);
    assert_prints_as(issuer()->row, 0, issuer()->item.row);
    assert_int_equal(issuer()->version, present->version);
    assert_int_equal(issuer()->set_version, set_version);
    json_decref(expected);
}

static void issuer_add(void)
{
    CHANGE(GRANTS_ROLE_ADD, "shop");
    CHANGE(GRANTS_ISSUER_SET, "another", SETTINGS);
    CHANGE(GRANTS_ISSUER_SET, "ci", SETTINGS);
}

static int row_load(void *draft, enum grants_kind kind, const char *name, const char *row)
{
    return grants_draft_set(draft, kind, name, row, strlen(row));
}

static void restart(void)
{
    struct grants *loaded = grants_draft(grants_empty());
    assert_int_equal(grants_differences(grants_empty(), present, row_load, loaded), 0);
    assert_int_equal(grants_draft_end(loaded, grants_empty()), 0);
    grants_release(present);
    present = loaded;
}

STORY(the_row_has_the_bytes_of_earlier_releases)
{
    CHANGE(GRANTS_ISSUER_SET, "ci", .settings = "{\"url\":\"u\",\"audience\":\"a\"}");
    trust_add(GRANTS_ROOT, "{\"sub\":\"1\",\"/a\":\"2\"}", "{\"nested\":true}");
    trust_add(GRANTS_ROOT, "{\"sub\":\"3\"}", NULL);
    assert_string_equal(
        issuer()->item.row,
        "{\"settings\":{\"audience\":\"a\",\"url\":\"u\"},\"trusts\":["
        "{\"claims\":{\"/a\":\"2\",\"sub\":\"1\"},\"nested\":true,\"role\":\"root\"},"
        "{\"claims\":{\"sub\":\"3\"},\"role\":\"root\"}],\"version\":3}");
}

STORY(trusts_follow_removals_new_settings_and_a_restart)
{
    issuer_add();
    trust_add("shop", ODD_CLAIMS, NULL);
    trust_add(GRANTS_ROOT, ODD_CLAIMS, NULL);
    CHANGE(GRANTS_ROLE_DISTRUST, GRANTS_ROOT, .issuer = "ci", .claims = ODD_CLAIMS);
    trust_add("shop", "{\"sub\":\"1\"}", NULL);
    CHANGE(GRANTS_ISSUER_SET, "ci", .settings = "{\"url\":\"https://new\",\"client_id\":\"c\"}");
    trust_add("shop", "{\"sub\":\"2\"}", NULL);
    restart();
    trust_add("shop", "{\"sub\":\"3\"}", NULL);
    assert_int_equal(json_array_size(issuer()->trusts), 4);
    CHANGE(GRANTS_ROLE_REMOVE, "shop");
    trust_add(GRANTS_ROOT, "{\"sub\":\"4\"}", NULL);
    assert_int_equal(json_array_size(issuer()->trusts), 1);
    assert_string_equal(issuer()->url, "https://new");
    assert_int_equal(json_array_size(grants_issuer(present, "another")->trusts), 0);
}

STORY(an_older_snapshot_shares_its_trusts_and_stays_as_it_was)
{
    issuer_add();
    trust_add("shop", "{\"sub\":\"1\"}", NULL);
    struct grants *older = grants_retain(present);
    const struct grants_issuer *old = issuer();
    trust_add("shop", "{\"sub\":\"2\"}", NULL);
    assert_ptr_equal(json_array_get(old->trusts, 0), json_array_get(issuer()->trusts, 0));
    assert_int_equal(json_array_size(old->trusts), 1);
    assert_prints_as(old->row, 0, old->item.row);
    grants_release(older);
}

STORY(a_known_trust_stores_the_same_row_again)
{
    issuer_add();
    trust_add("shop", "{\"a\":\"1\",\"b\":\"2\"}", NULL);
    struct grants *older = grants_retain(present);
    const struct grants_issuer *old = issuer();
    CHANGE(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = "{\"b\":\"2\",\"a\":\"1\"}");
    assert_ptr_not_equal(issuer(), old);
    assert_string_equal(issuer()->item.row, old->item.row);
    assert_prints_as(issuer()->row, 0, old->item.row);
    grants_release(older);
}

STORY(a_trust_that_would_not_load_is_refused)
{
    issuer_add();
    assert_int_equal(TRY(GRANTS_ROLE_TRUST, "shop", .issuer = "ci"), GRANTS_INVALID);
    assert_int_equal(TRY(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = "{\"a\":1}"),
                     GRANTS_INVALID);
}

STORY(the_row_may_have_exactly_its_limit)
{
    static const char empty[] = "{\"claims\":{\"a\":\"\"},\"role\":\"shop\"}";
    static char claims[ISSUER_ROW_BYTES_MAX];
    issuer_add();
    const int room = (int)(ISSUER_ROW_BYTES_MAX - strlen(issuer()->item.row) - strlen(empty));
    snprintf(claims, sizeof(claims), "{\"a\":\"%0*d\"}", room + 1, 0);
    assert_int_equal(TRY(GRANTS_ROLE_TRUST, "shop", .issuer = "ci", .claims = claims),
                     GRANTS_TOO_MANY_TRUSTS);
    snprintf(claims, sizeof(claims), "{\"a\":\"%0*d\"}", room, 0);
    trust_add("shop", claims, NULL);
    assert_int_equal(strlen(issuer()->item.row), ISSUER_ROW_BYTES_MAX);
}

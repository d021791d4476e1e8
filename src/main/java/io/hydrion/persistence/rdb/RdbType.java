package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;

/** The value types of the RDB format. */
public final class RdbType {
  public static final int STRING = 0;
  static final int LIST = 1;
  static final int SET = 2;
  static final int ZSET = 3;
  static final int HASH = 4;
  static final int ZSET_2 = 5;
  static final int MODULE = 6;
  static final int MODULE_2 = 7;
  private static final int NAMELESS = 8;
  static final int HASH_ZIPMAP = 9;
  static final int LIST_ZIPLIST = 10;
  static final int SET_INTSET = 11;
  static final int ZSET_ZIPLIST = 12;
  static final int HASH_ZIPLIST = 13;
  static final int LIST_QUICKLIST = 14;
  static final int STREAM_LISTPACKS = 15;
  static final int HASH_LISTPACK = 16;
  static final int ZSET_LISTPACK = 17;
  static final int LIST_QUICKLIST_2 = 18;
  static final int STREAM_LISTPACKS_2 = 19;
  static final int SET_LISTPACK = 20;
  static final int STREAM_LISTPACKS_3 = 21;
  static final int HASH_METADATA_DRAFT = 22;

  /** In Valkey's versions of the format: a hash with an expiry time for each field. */
  static final int VALKEY_HASH = 22;

  static final int HASH_LISTPACK_EX_DRAFT = 23;
  static final int HASH_METADATA = 24;
  static final int HASH_LISTPACK_EX = 25;
  static final int STREAM_LISTPACKS_4 = 26;
  static final int STREAM_LISTPACKS_5 = 27;
  static final int ARRAY = 28;
  static final int HASH_TEMPLATE_LISTPACK = 29;
  static final int HASH_TEMPLATE_LISTPACK_REFERENCE = 30;
  static final int HASH_TEMPLATE_ARRAY = 31;
  static final int HASH_TEMPLATE_ARRAY_REFERENCE = 32;

  /** redis-check-rdb's names for the value types, indexed by type number. */
  private static final String[] NAMES = {
    "string",
    "list-linked",
    "set-hashtable",
    "zset-v1",
    "hash-hashtable",
    "zset-v2",
    "module-pre-release",
    "module-value",
    "",
    "hash-zipmap",
    "list-ziplist",
    "set-intset",
    "zset-ziplist",
    "hash-ziplist",
    "quicklist",
    "stream",
    "hash-listpack",
    "zset-listpack",
    "quicklist-v2",
    "stream-v2",
    "set-listpack",
    "stream-v3",
    "hash-hashtable-md-pre-release",
    "hash-listpack-md-pre-release",
    "hash-hashtable-md",
    "hash-listpack-md",
    "stream-v4",
    "stream-v5",
    "array",
    "hash-template-listpack",
    "hash-template-listpack-ref",
    "hash-template-array",
    "hash-template-array-ref"
  };

  private RdbType() {}

  /** Whether a byte is the type of a value in this version of the format. */
  private static boolean isKnown(int type, int version) {
    int last = RdbVersion.isValkey(version) ? VALKEY_HASH : ARRAY;
    return isTemplateHash(type)
        ? RdbVersion.hasTemplates(version)
        : type >= 0 && type <= last && type != NAMELESS;
  }

  static boolean isTemplateHash(int type) {
    return type >= HASH_TEMPLATE_LISTPACK && type <= HASH_TEMPLATE_ARRAY_REFERENCE;
  }

  /** Fails unless a byte is the type of a value in this version of the format. */
  static void requireKnown(int type, int version) {
    if (!isKnown(type, version)) {
      String cause =
          RdbVersion.mayHaveUnknownTypes(version)
              ? " (a type or opcode of RDB version " + version + " that Hydrion does not know)"
              : "";
      throw new RdbFormatException("Invalid object type: " + type + cause);
    }
  }

  static String name(int type, int version) {
    if (type == VALKEY_HASH && RdbVersion.isValkey(version)) {
      return "hash-volatile-items";
    }
    return type >= 0 && type < NAMES.length ? NAMES[type] : "";
  }
}

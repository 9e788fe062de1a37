-- Tables of the CQL store, schema version 1.

-- Logs of the shards. There is one partition for each shard and hour (`bucket`). So a group of
-- appends is written in one mutation, and a replay reads only the hours since the last flush. Rows
-- are never overwritten and expire by age, so the database can drop the files of a whole week.
CREATE TABLE log (
  shard smallint, bucket int, lsn bigint, epoch bigint, at bigint, body blob,
  PRIMARY KEY ((shard, bucket), lsn)
) WITH compaction = {
  'class': 'TimeWindowCompactionStrategy',
  'compaction_window_unit': 'DAYS', 'compaction_window_size': 7
};

-- State of each shard, which its owner updates by compare-and-set on `epoch` and `seq`. Each shard
-- has its own partition, so that updates of different shards never conflict. `redo` is the last
-- flush of the projection, if it is small enough.
CREATE TABLE shards (
  shard smallint PRIMARY KEY, epoch bigint, seq bigint, head blob, redo blob
);

-- Parts of a flush that is too large for the row in `shards`. Flushes use two slots in turn. There
-- is one partition for each shard and slot, because all parts are read together.
CREATE TABLE redo (
  shard smallint, slot tinyint, part int, seq bigint, body blob,
  PRIMARY KEY ((shard, slot), part)
);

-- Projections: queryable state that is derived from the logs, as ordered keys and values. Each
-- shard has one partition for permanent data (space 0), and one for the messages of each week
-- (space = week + 1), which is deleted as a whole. Write timestamps rise with each flush and each
-- owner, so that late writes of a former owner have no effect.
CREATE TABLE kv (
  shard smallint, space int, key blob, value blob,
  PRIMARY KEY ((shard, space), key)
);

-- Accounts, contacts and other rows that are not in the logs. `tab` is the number of the table.
-- Rows of one partition are read together. A starting node adds the column `lock`.
CREATE TABLE rows (
  tab tinyint, part blob, sort blob, value blob,
  PRIMARY KEY ((tab, part), sort)
);

-- Plans for writes to several partitions of `rows`. If the writer dies, another node completes or
-- cancels the write. There are few partitions, because all are read to find abandoned writes.
CREATE TABLE intents (
  bucket tinyint, id bigint, begun bigint, writes blob, state tinyint,
  PRIMARY KEY (bucket, id)
);

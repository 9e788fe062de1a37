//! Tests that nodes of different versions agree on the numbers and the bytes of requests.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::*;
use crate::runtime::shard_router::encode;

/// The requests of version 0.7 that still exist. After a release, add its new requests.
const RELEASED: &[(u16, &str)] = &[
    (1, "SendMessages"),
    (2, "ReserveIds"),
    (3, "AcceptReserved"),
    (4, "CancelMessage"),
    (5, "GetSessionStatus"),
    (6, "GetInstanceView"),
    (7, "ApplyInstance"),
    (8, "ConnectInstance"),
    (9, "PurgeInstance"),
    (10, "RemoveInstance"),
    (11, "GetWaitReason"),
    (12, "CheckReservation"),
    (13, "ReportEvents"),
    (14, "ReadStoredResponses"),
    (15, "ReplaceStoredResponse"),
    (16, "GetPartOutlook"),
    (17, "PairInstance"),
    (18, "CallDevice"),
    (19, "UnlinkDevice"),
    (20, "CheckQuota"),
    (30, "GetBatch"),
    (31, "RunBatchCommand"),
    (32, "AppendBatchRows"),
    (33, "PartAppended"),
    (34, "SetPartState"),
    (35, "AppendPartRows"),
    (36, "CopyRows"),
    (37, "ChangeBatch"),
    (40, "ReadMessage"),
    (41, "ReadRecipients"),
    (50, "UploadAhead"),
    (60, "RefreshEndpoint"),
    (61, "ResendEvents"),
    (62, "GetProgress"),
    (85, "ClaimConfirmations"),
    (86, "ChangePlaces"),
    (87, "CountPeople"),
    (88, "GetPeopleOfShare"),
    (111, "AcceptShard"),
    (112, "SupportsChannel"),
    (113, "GetStoredFormat"),
    (120, "ApplyConsents"),
    (150, "AppendEvents"),
    (151, "ReadFeed"),
    (152, "AddFeedShard"),
    (153, "AdvanceLog"),
    (154, "FindFeedShards"),
    (155, "FeedChanged"),
    (156, "ReadOwnedTotals"),
    (157, "ReadOwnedMessages"),
    (158, "ReadOwnedIds"),
    (166, "EraseInDevice"),
    (170, "ReadTemplates"),
    (180, "GetTimeline"),
    (195, "ApplyMarketingCap"),
    (205, "ReviewHolds"),
    (220, "CollectObservations"),
    (225, "RestoreBatch"),
    (230, "MarkCopy"),
    (247, "IssueId"),
    (263, "SkipWait"),
    (281, "HoldRows"),
    (300, "SkipRows"),
    (301, "ReplaceBatch"),
    (302, "RecallBlocks"),
    (303, "HoldReplies"),
    (304, "ReviewTemplate"),
    (320, "CheckAgain"),
    (321, "GetObstacle"),
    (345, "ReleaseGroup"),
    (350, "PlaceOrder"),
    (351, "AwaitOrder"),
    (352, "Probe"),
    (353, "ProbeBulk"),
    (360, "AddResults"),
];

/// Numbers of requests that were removed. A node of an earlier version may still send them.
const RETIRED: [u16; 6] = [100, 101, 102, 110, 140, 215];

#[test]
fn released_requests_keep_their_numbers() {
    for (number, name) in RELEASED {
        let found = TABLE.iter().find(|(_, path)| path.last() == Some(name));

        assert_eq!(found.map(|(number, _)| number), Some(number), "{name}");
    }
}

#[test]
fn no_number_is_used_twice() {
    let mut used = BTreeSet::from(RETIRED);
    for (number, path) in TABLE {
        assert!(used.insert(*number), "{path:?} uses {number} again");
    }
}

#[test]
fn table_is_in_the_order_of_the_numbers() {
    assert!(TABLE.is_sorted_by_key(|(number, _)| number));
}

#[test]
fn each_shape_of_request_keeps_its_bytes() {
    fn sent_on<Q: OwnerRequest>(fields: &Value) -> Vec<u8> {
        let request: Q = zajil_msgpack::from_slice(&encode(fields)).unwrap();
        encode(&request).into()
    }
    let quota = json!({ "count": true, "key": 7, "limit": 9 });

    // Named fields are a map in the order of their declaration. A single unnamed field is its
    // value.
    assert_eq!(
        sent_on::<CheckQuota>(&quota),
        b"\x83\xa3key\x07\xa5limit\x09\xa5count\xc3"
    );
    assert_eq!(sent_on::<GetTimeline>(&json!(7)), b"\x07");
    assert_eq!(sent_on::<IssueId>(&json!({})), b"\x80");
}

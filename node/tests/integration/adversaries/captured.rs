//! What a capture makes of every kind of message, and of frames that are none.

use super::client::{frame, header};
use super::fixture::Fixture;
use super::samples::messages;
use rumormill_node::capture::{Content, Note, Query, Remote};
use rumormill_node::chain::ChainSpec;
use rumormill_node::testing::nodes::keys;
use rumormill_node::testing::raw_peer::hello;
use rumormill_node::wire::{Message, MessageKind, Value, dissect, encode};

fn samples() -> Vec<Message> {
    let spec = ChainSpec::lab();
    messages(&spec, &hello(&spec, keys(1).node_id()), 7, 2)
}

#[test]
fn every_kind_has_a_purpose_and_fields_that_cover_its_frame() {
    let samples = samples();
    assert_eq!(samples.iter().map(Message::kind).collect::<Vec<_>>(), MessageKind::ALL);

    for message in samples {
        let purpose = message.kind().purpose();
        let is_sentence = purpose.starts_with(char::is_uppercase)
            && purpose.ends_with('.')
            && !purpose.contains(". ");
        assert!(is_sentence && !purpose.contains(['`', '[']), "{purpose}");

        let frame = encode(&message);
        let dissection = dissect(&frame);
        assert_eq!(dissection.kind, Some(message.kind()));
        assert_eq!(dissection.fields[0].value, Value::Number(frame.len() as u128 - 4));

        // The derived `Debug` names the same fields, and shows the values that the decoder has.
        let mut debug = &*format!("{message:?}");
        let mut end = 0;
        for (position, field) in dissection.fields.iter().enumerate() {
            assert_eq!(field.bytes.start, end, "{field:?} in {message:?}");
            end = field.bytes.end;
            assert_ne!(field.value, Value::Word("invalid".to_owned()), "{message:?}");
            if let (2.., 0, Value::Number(number)) = (position, field.depth, &field.value) {
                let expected = format!("{}: {number}", field.name);
                debug = debug
                    .split_once(&expected)
                    .unwrap_or_else(|| panic!("{expected} in {message:?}"))
                    .1;
            }
        }
        assert_eq!(end, frame.len(), "{message:?}");
    }
}

#[test]
fn nested_fields_have_the_values_that_were_encoded() {
    let Some(Message::Block { block }) =
        samples().into_iter().find(|message| message.kind() == MessageKind::Block)
    else {
        panic!("no block")
    };
    let fields = dissect(&encode(&Message::Block { block: block.clone() })).fields;
    let value = |name: &str| fields.iter().find(|field| field.name == name).unwrap().value.clone();

    assert_eq!(value("header"), Value::Header(Box::new(block.header)));
    assert_eq!(value("parent"), Value::Block(block.header.parent));
    assert_eq!(value("transactions"), Value::List(2));
    assert_eq!(value("transfer"), Value::Transfer(block.transactions[0].transfer));
    assert_eq!(value("fee"), Value::Number(block.transactions[0].transfer.fee.into()));
}

#[test]
fn cut_and_changed_frames_are_explained_as_far_as_they_go() {
    for message in samples() {
        let frame = encode(&message);
        for position in 0..frame.len().min(300) {
            let mut changed = frame.to_vec();
            changed[position] = 0xff;
            for bytes in [&frame[..position], &changed[..]] {
                assert!(
                    dissect(bytes).fields.iter().all(|field| field.bytes.end <= bytes.len()),
                    "{message:?} at {position}"
                );
            }
        }
    }
}

#[tokio::test]
async fn frame_that_ends_a_connection_is_kept_with_its_consequences() {
    let fixture = Fixture::new().await;
    let ping = MessageKind::Ping as u8;
    for (number, bad) in (0..).zip([frame(ping, &[1, 2, 3]), header(ping, 17), vec![0; 4]]) {
        let mut session = fixture.connect_peer(number).await;
        session.write(&bad).await;
        session.receive_all().await;
        fixture.disconnect_reason(session.id()).await;

        let entries = fixture
            .victim
            .captured(Query { remote: Some(Remote::Node(session.id())), after: 0 })
            .await
            .unwrap()
            .unwrap();
        let mut contents = entries.iter().map(|entry| &entry.content);
        assert!(
            contents
                .any(|content| matches!(content, Content::Frame(frame) if *frame.start == bad[..])),
            "{entries:?}"
        );

        let notes: Vec<&Note> = contents
            .filter_map(
                |content| if let Content::Note(note) = content { Some(&**note) } else { None },
            )
            .collect();
        assert!(
            matches!(
                notes[..],
                [
                    Note::Malformed { .. },
                    Note::Penalized { points: 2_000, .. },
                    ..,
                    Note::Closed { .. }
                ]
            ),
            "{notes:?}"
        );
    }
    fixture.finish().await;
}

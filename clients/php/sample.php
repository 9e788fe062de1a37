<?php

// Sample: sends a message and a batch, and follows the status of the messages.

use Illuminate\Support\Facades\Http;

// Send a message.
$sent = Http::zajil()->post('/messages/send', [
    'number' => 'my-instance',
    'recipient' => '+966503330000',
    'content' => 'Hello from PHP!',
    'client_ref' => 'php',
])->throw()->json('data');
echo "Message {$sent['message_id']} is {$sent['status']}\n";

// Send a text to all recipients in a list. The upload can be repeated, because Zajil skips rows
// that it already has.
$batch = Http::zajil()->post('/campaigns', [
    'name' => 'Guests',
    'number' => 'my-instance',
    'content' => 'Hi {{name}}',
])->throw()->json('data.id');
$list = "Mobile,name\n+966503330001,Sara\n+966503330002,Omar\n";
$uploaded = Http::zajil()->timeout(300)->withBody($list, 'text/csv')
    ->post("/campaigns/$batch/recipients")->throw()->json('data');
echo "{$uploaded['taken']} messages, {$uploaded['refused']} rows refused\n";
Http::zajil()->post("/campaigns/$batch/start")->throw();
Http::zajil()->post("/campaigns/$batch/seal")->throw();

// Follow the changes until all three messages are read. A real program stores the cursor, and
// continues from there later.
$cursor = null;
$unread = array_column(Http::zajil()->get("/campaigns/$batch/messages")->throw()->json('data'), 'id', 'id');
$unread[$sent['message_id']] = $sent['message_id'];
while ($unread) {
    $page = Http::zajil()->get('/messages/changes', ['after' => $cursor, 'limit' => 1000])->throw()->json('data');
    foreach ($page['changes'] as $change) {
        if (isset($unread[$change['message_id']])) {
            echo "Message {$change['message_id']} is {$change['status']}\n";
        }
        if ($change['status'] === 'read') {
            unset($unread[$change['message_id']]);
        }
    }
    $cursor = $page['next_cursor'];
    sleep(1);
}

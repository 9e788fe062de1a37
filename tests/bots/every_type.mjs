// Sends one message of every type with whatsapp-api-js, and prints each request as a line of JSON.
// The argument is the name of the package. Version 4 writes all content as a text that contains
// JSON, and version 6 only contacts.

const library = process.argv[2];
const { WhatsAppAPI } = await import(library);
const kinds = await import(`${library}/messages`);
const { env } = process;

const PERSON = "966501234567";
const FILES = "https://shop.example/files";

/** The library has a fixed host, so its `fetch` is replaced. */
async function fetchFromZajil(url, options) {
  const response = await fetch(env.BASE_URL + new URL(url).pathname, options);
  const { error } = await response.clone().json();
  console.log(JSON.stringify({ event: "request", body: JSON.parse(options.body), error }));
  return response;
}

function interactive(action, header) {
  return new kinds.Interactive(action, new kinds.Body("Dates from Medina"), header);
}

function template(name, ...values) {
  const body = new kinds.BodyComponent(...values.map((value) => new kinds.BodyParameter(value)));
  return new kinds.Template(name, "en_US", body);
}

const dates = new kinds.Product("dates");
const messages = [
  new kinds.Text("أهلا 👋"),
  new kinds.Text("See https://shop.example", true),
  new kinds.Image(`${FILES}/dates.png`, false, "Our dates"),
  new kinds.Video(`${FILES}/harvest.mp4`, false, "The harvest"),
  new kinds.Audio(`${FILES}/greeting.ogg`),
  new kinds.Document(`${FILES}/prices.pdf`, false, "Prices", "prices.pdf"),
  new kinds.Sticker(`${FILES}/palm.webp`),
  new kinds.Location(39.6111, 24.4672, "The shop", "Quba Road"),
  new kinds.Contacts([
    new kinds.Name("Noura Saleh", "Noura"),
    new kinds.Phone("+966509876543", "WORK", "966509876543"),
    new kinds.Birthday("1990", "01", "02"),
  ]),
  new kinds.Reaction("wamid.QUJD", "👍"),
  template("autumn_offer", "Noura", "20%"),
  kinds.Template.OTP("login_code", "en_US", "471108"),
  interactive(
    new kinds.ActionButtons(new kinds.Button("yes", "Yes"), new kinds.Button("no", "No")),
    new kinds.Header(new kinds.Image(`${FILES}/dates.png`)),
  ),
  interactive(
    new kinds.ActionList("Sizes", new kinds.ListSection("Boxes", new kinds.Row("1kg", "1 kg"))),
  ),
  interactive(new kinds.ActionCTA("Pay", "https://shop.example/pay")),
  interactive(new kinds.ActionLocation()),
  interactive(new kinds.ActionCatalog(dates)),
  interactive(
    new kinds.ActionProductList("1001", new kinds.ProductSection("Fruit", dates)),
    new kinds.Header("Our range"),
  ),
  interactive(new kinds.ActionNavigateFlow("token", "17", "Book", "DAY", { city: "Medina" })),
];
if (kinds.CatalogProduct) {
  messages.push(
    interactive(new kinds.ActionProduct(new kinds.CatalogProduct("dates", "1001"))),
    interactive(new kinds.ActionCallPermission()),
    interactive(new kinds.ActionContactRequest()),
  );
} else {
  messages.push(interactive(new kinds.ActionProduct("1001", dates)));
}

const ponyfill = { fetch: fetchFromZajil };
const client = new WhatsAppAPI({ token: env.TOKEN, secure: false, v: "v25.0", ponyfill });
for (const message of messages) {
  await client.sendMessage(env.PHONE_NUMBER_ID, PERSON, message, undefined, "cart-17");
}

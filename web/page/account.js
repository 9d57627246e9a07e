// The account of a member of a class: its balance, who has paid, and the form to pay
import { element, inputField, setText } from "./elements.js";

/**
 * @typedef {{isSent: boolean, other: string, amount: string, state: string}} Payment
 * @typedef {{name: string, balance: string, payments: Payment[], receivers: {name: string, account: string}[]}} Account
 */

export class AccountPanel {
  /** The lists as JSON. An open list of receivers would close if it were replaced. */
  shown = { payments: "", receivers: "" };

  /** @param {(payment: {account: string, amount: string}) => void} pay */
  constructor(pay) {
    element("pay").onsubmit = (event) => {
      event.preventDefault();
      pay({ account: inputField("payee").value, amount: inputField("amount").value });
      // A second tap does not pay twice.
      inputField("amount").value = "";
    };
  }

  /** @param {string} mistake Empty if the node has made the payment. */
  answer(mistake) {
    setText("unpaid", mistake);
  }

  /** @param {Account} account */
  show({ name, balance, payments, receivers }) {
    setText("member", name);
    setText("balance", `${balance} coins`);
    const lists = { payments: JSON.stringify(payments), receivers: JSON.stringify(receivers) };
    if (lists.payments !== this.shown.payments) element("payments").replaceChildren(...payments.map(line));
    if (lists.receivers !== this.shown.receivers) {
      const list = inputField("payee");
      const chosen = list.value;
      const sorted = [...receivers].sort((a, b) => a.name.localeCompare(b.name));
      const options = sorted.map(({ name, account }) => new Option(name, account, false, account === chosen));
      list.replaceChildren(new Option("Pay to…", ""), ...options);
    }
    this.shown = lists;
  }
}

/** @param {Payment} payment */
function line({ isSent, other, amount, state }) {
  const item = document.createElement("li");
  item.textContent = `${isSent ? `You paid ${other}` : `${other} paid you`} ${amount}: ${state}`;
  return item;
}

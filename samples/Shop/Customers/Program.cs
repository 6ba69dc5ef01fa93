// The client for "raftkv-sim run shop.json". It checks the database once, at the end.
using Npgsql;
using Samples;

await Shop.PlaceOrdersAsync();
var verdict = "the database does not answer";
// Stalls can hold up Billing for several minutes.
for (var attempt = 0; attempt < 540 && verdict != "all is well"; attempt++)
{
    await Task.Delay(1000);
    try
    {
        verdict = !await Shop.StockAddsUpAsync() ? "the stock does not add up"
            : !await Shop.NoOrderIsChargedTwiceAsync() ? "an order is charged twice"
            : !await Shop.EachOrderIsChargedAsync() ? "an order is not charged"
            : "all is well";
    }
    catch (NpgsqlException problem) when (problem.IsTransient)
    {
        Console.WriteLine(problem.Message);
    }
}

Console.WriteLine(verdict);
return verdict == "all is well" ? 0 : 1;

using RaftKv.Sim;

// A test runner begins in this folder, too.
Environment.CurrentDirectory = AppContext.BaseDirectory;

ProgramTest.Of("Orders.dll", nodes: 1) // the build copies it beside the tests
    .With(FaultKinds.All)
    .Client(Shop.PlaceOrdersAsync)
    .Always("the last order is not lost", Shop.HasLastOrderAsync)
    .Sometimes("a request fails", static async () => Shop.Failures > 0)
    .Eventually("the service answers", static async () => await Shop.Http.GetStringAsync("0") == "unknown")
    .Run(firstSeed: 1, lastSeed: 100);

static class Shop
{
    public static readonly HttpClient Http =
        new() { BaseAddress = new("http://node1:8080/orders/"), Timeout = TimeSpan.FromSeconds(1) };

    public static int Last, Failures;

    public static async Task<bool> HasLastOrderAsync() => Last == 0 || await Http.GetStringAsync($"{Last}") == "paid";

    public static async Task PlaceOrdersAsync()
    {
        for (var id = 1; id <= 50; id++)
        {
            await Task.Delay(100);
            try
            {
                (await Http.PutAsync($"{id}", null)).EnsureSuccessStatusCode();
                Last = id;
            }
            catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
            {
                Failures++;
            }
        }
    }
}

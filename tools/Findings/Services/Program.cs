using RaftKv.Findings;

// The first four programs run in the simulator. The other two use a real server, and exit with 1 if the bug shows.
return await (args switch
{
    ["migrate"] => Catalog.MigrateAsync(AddressOf("db")),
    ["chat"] => Chat.ServeAsync(AddressOf("cache")),
    ["visitor"] => Chat.VisitAsync("http://chat"),
    ["recover"] => BrokenRecovery.RunAsync(AddressOf("bus")),
    ["efcore", var database] => MigrationRace.RunAsync(database),
    ["signalr", var redis] => BrokenSubscription.RunAsync(redis),
    _ => throw new ArgumentException("Use 'efcore CONNECTION-STRING' or 'signalr HOST:PORT'."),
});

static string AddressOf(string name) => Environment.GetEnvironmentVariable($"ConnectionStrings__{name}")!;

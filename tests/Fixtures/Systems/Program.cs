using RaftKv.Systems;

// Systems.dll NAME runs a service. Systems.dll calls KIND SEED COUNT prints generated calls with their results.
await (args[0] switch
{
    "calls" => GeneratedCalls.RunAsync(args[1], seed: int.Parse(args[2]), count: int.Parse(args[3])),
    "rabbitmq-4" => Redeliveries.RunAsync(),
    "cache-reader" => StaleCache.ReadAsync(),
    "invoices" => ExpiringLock.WriteInvoicesAsync(),
    "reports" => CutOffAnswer.ServeAsync(),
    "shipping" => EarlyAck.ConsumeAsync(),
    "checkout" => OutsideApi.ChargeAsync(),
    "start" => Starts.RunAsync(args[1]),
    "silent" => Tcp.ListenSilentlyAsync(),
    "echo" => Tcp.EchoAsync(),
    "moves" => Folders.PublishAsync(),
    var unknown => throw new ArgumentException($"There is no program {unknown}."),
});

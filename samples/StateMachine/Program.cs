using Samples;

return await Menu.RunAsync(args, new()
{
    [nameof(HostedCounter)] = HostedCounter.RunAsync,
    [nameof(LockServers)] = LockServers.RunAsync,
    [nameof(RealServer)] = RealServer.RunAsync,
    [nameof(ManyGroups)] = ManyGroups.RunAsync,
    [nameof(OwnService)] = OwnService.RunAsync,
    [nameof(Smallest)] = Smallest.RunAsync,
});

using Samples;

return await Menu.RunAsync(args, new()
{
    [nameof(EmbeddedServer)] = EmbeddedServer.RunAsync,
    [nameof(EmbeddedEtcd)] = EmbeddedEtcd.RunAsync,
    [nameof(CheckHistory)] = CheckHistory.RunAsync,
    [nameof(OwnModel)] = OwnModel.RunAsync,
    [nameof(Sleeper)] = Sleeper.RunAsync,
});

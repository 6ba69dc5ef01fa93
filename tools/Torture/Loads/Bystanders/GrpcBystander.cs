using Google.Protobuf;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Loads;

/// <summary>A bystander with a fast connection of its own.</summary>
internal abstract class GrpcBystander(string name, TimeSpan pause, Target target) : Bystander(name, pause)
{
    private readonly GrpcClient _client = new($"127.0.0.1:{target.Port}");
    private readonly (string Name, string Value)[] _login = target.Token is { } token ? [("token", token)] : [];
    private readonly List<IAsyncDisposable> _streams = [];

    public override async ValueTask DisposeAsync()
    {
        _client.Dispose();
        // A stream that has failed throws its failure again.
        foreach (var stream in _streams)
            await Task.WhenAny(stream.DisposeAsync().AsTask());
    }

    protected Task<T> CallAsync<T>(string path, IMessage request, MessageParser<T> parser)
        where T : class, IMessage<T> => _client.CallAsync(path, request, parser, _login);

    /// <summary>Opens a stream that lasts as long as the bystander.</summary>
    protected async Task<GrpcClient.Stream<T>> OpenStreamAsync<T>(string path, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        var stream = await _client.OpenAsync(path, parser, _login);
        _streams.Add(stream);
        return stream;
    }
}

namespace Labs;

/// <summary>
/// Your key-value service, for lab 5. Begin with <see cref="OnRequest"/>. Judge/Api/KvService.cs describes each method,
/// and what <c>Host</c> can do.
/// </summary>
public sealed class MyService(IServiceHost host) : KvService(host)
{
    public override void OnRequest(KvRequest request) => throw new NotWrittenException(lab: 5);

    public override void Apply(int index, object? command) => throw new NotWrittenException(lab: 5);

    public override string TakeSnapshot() => throw new NotWrittenException(lab: 5);

    public override void Restore(string data) => throw new NotWrittenException(lab: 5);
}

using RaftKv.Node.Startup;

namespace RaftKv.Fuzz.Targets;

/// <summary>The file with a node's options.</summary>
internal sealed class OptionsTarget() : Target("options")
{
    private readonly string _file = Path.GetTempFileName();

    /// <summary>Each input is written to a file.</summary>
    public override int InputsPerSeed => 1_000;

    /// <summary>The libraries that read it are generous with memory; only the operator writes this file.</summary>
    public override long AllocationLimit(int inputBytes) => 4_000_000 + (2_000L * inputBytes);

    public override IReadOnlyList<byte[]> Samples { get; } =
    [
        SampleValues.Bytes(NodeOptionsLoader.ToJson(new NodeOptions
        {
            Id = 1,
            Members = { ["1"] = "127.0.0.1:7001", ["2"] = "host:7002" },
            DataDirectory = "data",
        })),
        SampleValues.Bytes("""{ "Id": 1, "Members": { "1": "localhost:1" }, "DataDirectory": "d" }"""),
        // Most changes hit the long name, so the file stays valid and gets past the parser.
        SampleValues.Bytes(
            $$"""{ "Id": 1, "Members": { "1": "localhost:1" }, "DataDirectory": "{{new string('d', 500)}}" }"""),
    ];

    public override Decoded Decode(byte[] input)
    {
        File.WriteAllBytes(_file, input);
        try
        {
            var options = NodeOptionsLoader.Load(_file, []);
            return new(null, () => Check(options));
        }
        catch (UsageException refusal)
        {
            return new(refusal.Message);
        }
        finally
        {
            File.Delete(_file);
        }
    }

    private void Check(NodeOptions options)
    {
        var json = NodeOptionsLoader.ToJson(options);
        File.WriteAllText(_file, json);
        try
        {
            if (NodeOptionsLoader.ToJson(NodeOptionsLoader.Load(_file, [])) != json)
                throw new BrokenPromiseException("the options change when they are written and read again");
        }
        finally
        {
            File.Delete(_file);
        }
    }
}

using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using RaftKv.Classes;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>A parser of .NET that refuses an argument gives a result, even if it reports an error of I/O.</summary>
public sealed class BadArgumentTests
{
    [Theory]
    [InlineData(nameof(Parsers.Zone), "Europe/Olso")]
    [InlineData(nameof(Parsers.Zone), "Nowhere/Oslo")]
    [InlineData(nameof(Parsers.Zone), "Europe")]
    [InlineData(nameof(Parsers.Address), "1.2.3.999")]
    [InlineData(nameof(Parsers.Text), "ffffffff0f")]
    [InlineData(nameof(Parsers.Number), "ffffffffffffffffffffffffffffffff")]
    [InlineData(nameof(Parsers.Zip), "504b")]
    [InlineData(nameof(Parsers.Zlib), "78bb0000000100")]
    public void Bad_text_is_the_failure_of_its_caller(string method, string argument)
    {
        var outcome = Run<Parsers>(method, argument);
        Assert.NotNull(outcome.Failure);
        Assert.Equal((KvStatus.Ok, false), (outcome.Result.Status, outcome.Result.Succeeded));
        Assert.Throws<InvalidOperationException>(() => Run<StrictParsers>(method, argument));
    }

    [Theory]
    [InlineData(nameof(Parsers.ReadFile))]
    [InlineData(nameof(Parsers.LoseConnection))]
    public void An_error_of_the_system_stops_the_server_under_any_wrapper(string method) =>
        Assert.Throws<InvalidOperationException>(() => Run<Parsers>(method, "no such file"));

    private static CallOutcome Run<T>(string method, string argument)
    {
        var code = ReplicatedClass.ForServer(typeof(T));
        return code.Create().Run(code.Find(method)!.Encode([argument], code.Rules));
    }

    [ClassVersion(1)]
    private class Parsers
    {
        private string _last = "";

        public string Zone(string id) => _last = TimeZoneInfo.FindSystemTimeZoneById(id).Id;

        public string Address(string text) => _last = $"{IPAddress.Parse(text)}";

        public string Text(string hex) => _last = new BinaryReader(StreamOf(hex)).ReadString();

        public string Number(string hex) => _last = $"{new BinaryReader(StreamOf(hex)).ReadDecimal()}";

        public string Zip(string hex) => _last = $"{new ZipArchive(StreamOf(hex)).Entries.Count}";

        public string Zlib(string hex) =>
            _last = $"{new ZLibStream(StreamOf(hex), CompressionMode.Decompress).ReadByte()}";

        public void ReadFile(string path)
        {
            try
            {
                _last = File.ReadAllText(path);
            }
            catch (IOException failure)
            {
                throw new FormatException(_last, failure);
            }
        }

        public void LoseConnection(string text) =>
            throw new FormatException(_last + text, new SocketException((int)SocketError.ConnectionReset));

        private static MemoryStream StreamOf(string hex) => new(Convert.FromHexString(hex));
    }

    [ClassVersion(1, StopsOnException = true)]
    private sealed class StrictParsers : Parsers;
}

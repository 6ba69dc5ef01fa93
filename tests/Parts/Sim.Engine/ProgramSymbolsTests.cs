using RaftKv.Platform;
using RaftKv.Sim.Runtime;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A program runs in the simulator whatever its <c>.pdb</c> file contains.</summary>
public sealed class ProgramSymbolsTests
{
    [Theory]
    [InlineData("its own", true)]
    [InlineData("foreign", false)]
    [InlineData("cut", false)]
    [InlineData("empty", false)]
    [InlineData("missing", false)]
    public void Only_the_symbols_of_the_same_build_are_used(string symbols, bool areUsed)
    {
        using var directory = new TemporaryDirectory();
        var (original, copy) = (typeof(NodeLoop).Assembly.Location, directory.File("Program.dll"));
        File.Copy(original, copy);
        var bytes = File.ReadAllBytes(
            Path.ChangeExtension(symbols == "foreign" ? typeof(ProgramCopy).Assembly.Location : original, ".pdb"));
        if (symbols != "missing")
        {
            File.WriteAllBytes(
                directory.File("Program.pdb"), symbols switch { "cut" => bytes[..100], "empty" => [], _ => bytes });
        }

        using var module = ProgramRewriter.Read(copy);

        Assert.Equal(areUsed, module.HasSymbols);
    }
}

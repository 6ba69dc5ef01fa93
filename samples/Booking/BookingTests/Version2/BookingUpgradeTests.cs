using RaftKv.Sim;
using Xunit;

namespace Samples.Version2;

public sealed class BookingUpgradeTests
{
    // This sample has both versions of the class. You have only one at a time, and keep the file in your repository.
    [Fact]
    public void VersionTwoCanReplaceVersionOne()
    {
        BookingRecording.Write();

        var test = new ClassTest<Bookings>()
            .Call((b, draw) => b.Book(draw.Choose("seat", 6), $"guest {draw.Choose("guest", 3)}"))
            .Call((b, draw) => b.Cancel(draw.Choose("seat", 6)));
        test.Replay(File.ReadAllText("bookings-1.json"));
    }
}

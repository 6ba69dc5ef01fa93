using RaftKv.Sim;

namespace Samples;

// Records how version 1 of the class behaves, for the test of version 2.
internal static class BookingRecording
{
    public static void Write()
    {
        var test = new ClassTest<Bookings>()
            .Call((b, draw) => b.Book(draw.Choose("seat", 6), $"guest {draw.Choose("guest", 3)}"))
            .Call((b, draw) => b.Cancel(draw.Choose("seat", 6)));

        File.WriteAllText("bookings-1.json", test.Record());
    }
}
